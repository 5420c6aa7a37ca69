password: blog_db
writer: local   # the VPS's own member, and another only while that is down
