/** A reverse proxy on a loopback port, whose behaviour a test scripts. */
import { Effect } from "effect"
import { createServer } from "node:http"
import { requestCodec, type RequestHead } from "../src/internal/statements/protocol/messages.ts"
import { urlOf } from "./route.ts"

/** Sends a request body to a route, and returns the response body. */
export const forward = async (url: string, body: Uint8Array<ArrayBuffer>): Promise<Uint8Array> => {
  const response = await fetch(url, { method: "POST", headers: { "content-type": "application/octet-stream" }, body })
  return new Uint8Array(await response.arrayBuffer())
}

/**
 * `respond` returns the response body, an error status, or undefined to close the connection. Returns the proxy's URL.
 */
export const proxy = Effect.fnUntraced(
  function*(
    respond: (body: Uint8Array<ArrayBuffer>, tag: RequestHead["_tag"]) => Promise<Uint8Array | number | undefined>
  ) {
    const server = createServer(async (request, response) => {
      const chunks: Array<Buffer> = []
      for await (const chunk of request) chunks.push(chunk)
      const body = Buffer.concat(chunks)
      const bytes = await respond(body, requestCodec.decode(body).head._tag).catch(() => undefined)
      if (bytes === undefined) response.destroy()
      else if (typeof bytes === "number") response.writeHead(bytes).end()
      else response.end(bytes)
    })
    yield* Effect.acquireRelease(
      Effect.callback<void>((resume) => void server.listen(0, "127.0.0.1", () => resume(Effect.void))),
      () => Effect.sync(() => server.close().closeAllConnections())
    )
    return urlOf(server)
  }
)

/** A proxy that sends every request twice, and returns the second response. */
export const repeatingProxy = (url: string) => proxy((body) => forward(url, body).then(() => forward(url, body)))
