//! The live line of the terminal: what is waited for, and for how long. It is erased before anything
//! is printed and drawn again below, and never moves up, so that no printed line is lost. Where no
//! terminal is, an ordinary line says now and then what is waited for.

use std::io::Write as _;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use jiff::ZonedDateTime;
use parking_lot::Mutex;
use unicode_width::UnicodeWidthChar as _;

const TICK: Duration = Duration::from_secs(1);
/// When the first ordinary line comes, and then the next ones.
const FIRST: Duration = Duration::from_secs(10);
const NEXT: Duration = Duration::from_secs(60);
/// Of a terminal that does not tell its width.
const USUAL_WIDTH: usize = 80;

/// How waiting is shown.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum WaitDisplay {
    #[default]
    Hidden,
    /// A line that is drawn again.
    Live,
    /// Ordinary lines.
    Lines,
}

#[derive(Debug, Clone)]
pub(super) struct Screen(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    how: WaitDisplay,
    awaited: Option<Awaited>,
    is_drawn: bool,
    ticks: bool,
}

#[derive(Debug)]
struct Awaited {
    words: String,
    since: Instant,
    /// When the next ordinary line is due, counted from `since`.
    due: Duration,
}

impl Screen {
    pub(super) fn new(how: WaitDisplay) -> Self {
        let state = State {
            how,
            ..State::default()
        };
        Self(Arc::new(Mutex::new(state)))
    }

    /// Says what is waited for. The time counts from the last step that ended.
    pub(super) fn wait_for(&self, words: String) {
        let mut state = self.0.lock();
        if state.how == WaitDisplay::Hidden {
            return;
        }
        if let Some(awaited) = &mut state.awaited {
            awaited.words = words;
            return;
        }
        state.awaited = Some(Awaited::new(words));
        state.draw();
        if !state.ticks {
            state.ticks = true;
            let shared = Arc::downgrade(&self.0);
            std::thread::spawn(move || tick(&shared));
        }
    }

    /// A step has ended: the time counts anew.
    pub(super) fn restart(&self) {
        if let Some(awaited) = &mut self.0.lock().awaited {
            *awaited = Awaited::new(std::mem::take(&mut awaited.words));
        }
    }

    /// Nothing is waited for.
    pub(super) fn clear(&self) {
        let mut state = self.0.lock();
        state.erase();
        state.awaited = None;
    }

    /// Erases the live line, prints, and draws it again.
    pub(super) fn aside(&self, print: impl FnOnce()) {
        let mut state = self.0.lock();
        state.erase();
        print();
        state.draw();
    }
}

impl Awaited {
    fn new(words: String) -> Self {
        Self {
            words,
            since: Instant::now(),
            due: FIRST,
        }
    }
}

impl State {
    fn draw(&mut self) {
        let Some(awaited) = self
            .awaited
            .as_ref()
            .filter(|_| self.how == WaitDisplay::Live)
        else {
            return;
        };
        let seconds = format!("{} s", awaited.since.elapsed().as_secs());
        let size = console::Term::stderr().size_checked();
        let width = size.map_or(0, |(_, columns)| usize::from(columns));
        let width = if width == 0 { USUAL_WIDTH } else { width };
        let line = format!("{seconds:>8}  {}", awaited.words);
        write(&format!("\r{}\x1b[K", cut(&line, width)));
        self.is_drawn = true;
    }

    fn erase(&mut self) {
        if self.is_drawn {
            write("\r\x1b[K");
            self.is_drawn = false;
        }
    }

    /// Prints an ordinary line if one is due.
    fn remind(&mut self) {
        let Some(awaited) = self
            .awaited
            .as_mut()
            .filter(|_| self.how == WaitDisplay::Lines)
        else {
            return;
        };
        let waited = awaited.since.elapsed();
        if waited >= awaited.due {
            awaited.due = waited + NEXT;
            write(&format!("{}  {}\n", time(), awaited.words));
        }
    }
}

/// Draws once a second, for as long as something is waited for.
fn tick(shared: &Weak<Mutex<State>>) {
    loop {
        std::thread::sleep(TICK);
        let Some(shared) = shared.upgrade() else {
            return;
        };
        let mut state = shared.lock();
        if state.awaited.is_none() {
            state.ticks = false;
            return;
        }
        state.draw();
        state.remind();
    }
}

/// The local time.
pub(super) fn time() -> String {
    ZonedDateTime::now().strftime("%H:%M:%S").to_string()
}

/// What fits into a line. The last column stays free, because some terminals wrap there.
fn cut(line: &str, width: usize) -> String {
    let mut left = width.saturating_sub(1);
    let fits = |c: &char| {
        let columns = c.width().unwrap_or(0);
        let fits = columns <= left;
        left = left.saturating_sub(columns);
        fits
    };
    line.chars().take_while(fits).collect()
}

/// A terminal that is gone stops nothing.
fn write(text: &str) {
    let mut stderr = std::io::stderr().lock();
    drop(
        stderr
            .write_all(text.as_bytes())
            .and_then(|()| stderr.flush()),
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_cut_before_the_last_column() {
        assert_eq!(cut("abcdef", 4), "abc");
        assert_eq!(cut("aébc", 4), "aéb");
        assert_eq!(cut("a日b", 4), "a日");
        assert_eq!(cut("abc", 0), "");
    }

    #[test]
    fn the_thread_ends_when_nothing_is_waited_for() {
        let screen = Screen::new(WaitDisplay::Lines);
        screen.wait_for("a gate".to_owned());
        screen.clear();
        let deadline = Instant::now() + TICK * 60;
        while screen.0.lock().ticks {
            assert!(Instant::now() < deadline, "it still ticks");
            std::thread::sleep(TICK / 20);
        }
    }
}
