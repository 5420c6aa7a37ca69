# shellcheck shell=bash
# What the recipes of images share. A recipe sources this, calls `begin`, fills $root, and calls `finish`.

here=$(dirname "$(readlink -f "$0")")
cache=${WINDLASS_LAB_CACHE:-/var/cache/windlass-lab}
# shellcheck source=tests/lab/base/apt.sh
. "$here/../base/apt.sh"

# begin NAME [FILE...]: prints the tar's path and exits if this recipe, with these files, was built before.
begin() {
    local name=$1 digest
    shift
    digest=$(cd "$here" && sha256sum "$name.sh" recipe.sh ../base/apt.sh "$@" | sha256sum | cut -c1-12)
    image=$cache/$name-$digest.tar
    if [ "$(id -u)" != 0 ]; then echo "building the image $name needs root" >&2; exit 1; fi
    mkdir -p "$cache"
    exec 9>"$cache/$name.lock"
    flock 9
    if [ -f "$image" ]; then echo "$image"; exit 0; fi
    if ! command -v mmdebstrap >/dev/null; then
        echo "mmdebstrap is missing: run \`make setup\` first" >&2; exit 1
    fi
    echo "building $image (once)" >&2
    umask 022
    work=$cache/$name.work unpacked=$cache/$name.work/unpacked root=$cache/$name.work/root
    rm -rf --one-file-system "$work"
    trap 'rm -rf --one-file-system "$work"' EXIT
    mkdir -p "$root/etc"
    install -d -m 1777 "$root/tmp"
    echo root:x:0:0::/:/bin/sh >"$root/etc/passwd"
    echo root:x:0: >"$root/etc/group"
}

# unpack PACKAGE,...: extracts Debian 12's packages into $unpacked, and gives the image BusyBox's commands.
unpack() {
    local options name
    mapfile -t options < <(apt_options)
    mmdebstrap --variant=extract --mode=root "${options[@]}" --include="busybox,$1" \
        bookworm "$unpacked" - < <(debian_sources bookworm) >&2
    take /bin/busybox
    for name in $(chroot "$root" /bin/busybox --list); do
        [ -e "$root/bin/$name" ] || ln -s busybox "$root/bin/$name"
    done
}

# take PATH...: copies unpacked files and folders into the image, with the libraries that they link.
take() {
    local loader binaries libraries binary
    loader=$(cd "$unpacked" && echo lib/*/ld-linux*.so.*)
    mapfile -t binaries < <(cd "$unpacked" && find -H "${@#/}" -type f '(' -name '*.so*' -o -path '*bin/*' ')')
    mapfile -t libraries < <(
        for binary in "${binaries[@]}"; do chroot "$unpacked" "/$loader" --list "/$binary"; done | grep -o '/[^ ]*' | sort -u
    )
    # Inside the chroot, absolute links lead to the packages' files and not to this machine's.
    chroot "$unpacked" /bin/busybox tar -chf - "${@#/}" "${libraries[@]#/}" | tar --extract --directory "$root"
}

# add_user NAME ID HOME: a user and a group, who own the new folder HOME.
add_user() {
    echo "$1:x:$2:$2::$3:/bin/sh" >>"$root/etc/passwd"
    echo "$1:x:$2:" >>"$root/etc/group"
    install -d -o "$2" -g "$2" "$root$3"
}

# Only a complete tar gets the final name, which is printed.
finish() {
    tar --create --numeric-owner --file "$work/image.tar" --directory "$root" .
    mv "$work/image.tar" "$image"
    echo "$image"
}
