# A tag vX.Y.Z becomes a draft release with the files of `make dist`.
# The secret SIGNING_KEY holds an OpenPGP secret key in ASCII armour, without a passphrase.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: write

jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Compare the tag with the version
        run: grep -qxF "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - name: Store the signing key
        env:
          KEY: ${{ secrets.SIGNING_KEY }}
        run: printenv KEY | sudo install -m 0600 /dev/stdin /root/signing-key.asc
      - name: Install Rust
        run: |
          rustup toolchain install 1.100 --profile minimal --target aarch64-unknown-linux-gnu
          rustup default 1.100
      - name: Build
        run: sudo make dist SIGNING_KEY=/root/signing-key.asc
      - name: Draft the release
        env:
          GH_TOKEN: ${{ github.token }}
        working-directory: target/dist
        run: |
          tar --create --file apt-repository.tar apt
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes 'See CHANGELOG.md.' \
              windlass* SHA256SUMS* apt/windlass.gpg apt-repository.tar
