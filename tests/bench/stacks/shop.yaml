services:
  web:
    image: REGISTRY/shop:1
    ports: ["9001:8000"]
