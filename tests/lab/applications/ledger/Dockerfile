# Has the four databases of a Rails 8 application, but no Rails.
FROM django:1
WORKDIR /rails
COPY . .
EXPOSE 80
STOPSIGNAL SIGKILL
CMD bin/rails >index.html && exec httpd -f
