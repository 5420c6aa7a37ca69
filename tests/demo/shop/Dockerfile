FROM busybox
COPY index.html /www/
EXPOSE 8000
# As the first process, httpd ignores SIGTERM.
STOPSIGNAL SIGKILL
CMD ["busybox", "httpd", "-f", "-p", "8000", "-h", "/www"]
