FROM node:18
WORKDIR /app
COPY package.json .
COPY . .
ARG TITLE
RUN echo "$TITLE" >title.txt
USER node
CMD ["sh", "-c", "./start"]
