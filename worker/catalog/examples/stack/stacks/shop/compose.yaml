# The Django site in app/. A push that changes it builds a new image.
x-database: shop
x-app: &app
  build: { context: ./app, args: { RELEASE: "1" } }
  environment:
    DATABASE_URL: mysql://shop:${shop_db}@db/shop
    RECEIPTS: /uploads
services:
  migrate:
    <<: *app
    command: python manage.py migrate
  web:
    <<: *app
    ports: ["9001:8000"]
    depends_on: { migrate: { condition: service_completed_successfully } }
    volumes: ["receipts:/uploads"]
volumes:
  receipts: { x-shared: true }
