# shellcheck shell=bash disable=SC2154 # official.sh sets the variables
debian ca-certificates,rails,puma,ruby-pg,ruby-sidekiq,bundler
install -d -m 1777 "$root/usr/local/bundle"
cp "$applications/rails/Gemfile" "$root/lock"
inside 'bundle lock --local'
