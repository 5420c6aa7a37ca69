x-database: blog
services:
  wordpress:
    image: REGISTRY/wordpress:6
    ports: ["9002:80"]
    environment:
      WORDPRESS_DB_HOST: db
      WORDPRESS_DB_NAME: blog
      WORDPRESS_DB_USER: blog
      WORDPRESS_DB_PASSWORD: ${blog_db}
    volumes: ["uploads:/var/www/html/wp-content/uploads"]
volumes:
  uploads: { x-shared: true }
