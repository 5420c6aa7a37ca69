#!/bin/sh
# Links /etc/docker/certs.d/ADDRESS/ca.crt for each listed address, and removes the links of former addresses.
set -eu

folder=/etc/windlass/registry-trust
authority=$folder/ca.crt
addresses=$folder/addresses

# The certificate that Windlass makes names no address and is no CA, so Docker accepts nothing that it signed.
# This reissues it as a CA with the same public key. Nobody verifies a trust anchor's own signature: any key may sign.
write_authority() {
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    openssl x509 -in "$folder/certificate.pem" -noout -pubkey >"$work/public"
    openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$work/signer"
    printf '%s\n' 'basicConstraints = critical, CA:TRUE, pathlen:0' 'keyUsage = critical, keyCertSign' \
        'subjectKeyIdentifier = hash' 'authorityKeyIdentifier = none' >"$work/extensions"
    openssl x509 -in "$folder/certificate.pem" -key "$work/signer" -force_pubkey "$work/public" \
        -preserve_dates -clrext -extfile "$work/extensions" -out "$authority.new"
    chmod 644 "$authority.new"
    sync "$authority.new"
    mv "$authority.new" "$authority"
}

for link in /etc/docker/certs.d/*/ca.crt; do
    [ "$(readlink "$link")" = "$authority" ] || continue
    if ! grep -qsxF "$(basename "${link%/*}")" "$addresses"; then
        rm "$link"
        rmdir --ignore-fail-on-non-empty "${link%/*}"
    fi
done

if ! [ -e "$addresses" ]; then
    rm -f "$authority"
    exit 0
fi
write_authority
while read -r address; do
    install -d "/etc/docker/certs.d/$address"
    # Docker ignores the backup, whose name does not end in .crt.
    [ "$(readlink "/etc/docker/certs.d/$address/ca.crt")" = "$authority" ] ||
        ln -sb "$authority" "/etc/docker/certs.d/$address/ca.crt"
done <"$addresses"
