# Your Python site.
x-database: shop
x-app: &app
  image: 192.168.50.20:5000/shop:1
  environment:
    DATABASE_URL: mysql://shop:${shop_db}@db/shop
services:
  migrate:
    <<: *app
    command: python manage.py migrate
  web:
    <<: *app
    ports: ["9001:8000"]
    depends_on: { migrate: { condition: service_completed_successfully } }
    volumes: ["uploads:/uploads"]
volumes:
  uploads: { x-shared: true }
