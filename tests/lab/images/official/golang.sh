# shellcheck shell=bash disable=SC2154 # official.sh sets the variables
debian ca-certificates,golang-go,golang-github-lib-pq-dev,zip
cp "$applications"/go/{go.mod,main.go} "$root/lock"
# The proxy has Debian's lib/pq, and the cache spares the lab the compilation of the standard library.
# shellcheck disable=SC2016 # the inner shell expands them
inside 'versions=/proxy/github.com/lib/pq/@v module=github.com/lib/pq@v1.10.9
    mkdir -p $versions /tmp/github.com/lib
    cp -rL /usr/share/gocode/src/github.com/lib/pq /tmp/$module
    rm -r /tmp/$module/auth
    cp /tmp/$module/go.mod $versions/v1.10.9.mod
    echo "{\"Version\": \"v1.10.9\"}" >$versions/v1.10.9.info
    (cd /tmp && zip -qrD $versions/v1.10.9.zip $module && rm -r github.com)
    export GOROOT=/usr/lib/go-1.24
    go env -w GOPROXY=file:///proxy GOSUMDB=off
    go build -mod=mod -o /dev/null .
    go clean -modcache'
