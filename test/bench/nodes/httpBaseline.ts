/** A server that responds immediately to any request: the baseline cost of HTTP in Node. */
import { createServer } from "node:http"

const body = JSON.stringify({ index: 123_456, previous: "x".repeat(16) })

const server = createServer((request, response) => {
  request.resume().once("end", () => {
    response.writeHead(200, { "content-type": "application/json", "content-length": body.length })
    response.end(body)
  })
})
server.listen(0, "127.0.0.1", () => console.log(JSON.stringify(server.address())))
