x-database: blog
x-secrets: [
  blog_auth_key, blog_secure_auth_key, blog_logged_in_key, blog_nonce_key,
  blog_auth_salt, blog_secure_auth_salt, blog_logged_in_salt, blog_nonce_salt,
  ]
services:
  wordpress:
    image: wordpress:6
    ports: ["9002:80"]
    environment:
      WORDPRESS_DB_HOST: db
      WORDPRESS_DB_NAME: blog
      WORDPRESS_DB_USER: blog
      WORDPRESS_DB_PASSWORD: ${blog_db}
      # Otherwise each container invents these, and rejects the logins of the others.
      WORDPRESS_AUTH_KEY: ${blog_auth_key}
      WORDPRESS_SECURE_AUTH_KEY: ${blog_secure_auth_key}
      WORDPRESS_LOGGED_IN_KEY: ${blog_logged_in_key}
      WORDPRESS_NONCE_KEY: ${blog_nonce_key}
      WORDPRESS_AUTH_SALT: ${blog_auth_salt}
      WORDPRESS_SECURE_AUTH_SALT: ${blog_secure_auth_salt}
      WORDPRESS_LOGGED_IN_SALT: ${blog_logged_in_salt}
      WORDPRESS_NONCE_SALT: ${blog_nonce_salt}
      # WordPress would update itself in only one container. Change `image` instead.
      WORDPRESS_CONFIG_EXTRA: define('WP_AUTO_UPDATE_CORE', false);
    volumes: ["content:/var/www/html/wp-content"]   # uploads, plugins and themes
volumes:
  content: { x-shared: true }
