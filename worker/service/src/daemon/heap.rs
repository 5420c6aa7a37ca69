//! glibc keeps freed memory for reuse, so a worker would stay as large as its largest roll.

/// Returns the heap's free pages to the system.
#[cfg(target_env = "gnu")]
#[expect(unsafe_code, reason = "the standard library cannot trim the heap")]
pub(super) fn trim() {
    // SAFETY: it takes the allocator's locks itself, and touches only free memory.
    unsafe { libc::malloc_trim(0) };
}

#[cfg(not(target_env = "gnu"))]
pub(super) fn trim() {}
