/** A low-level HTTP test client that can also send malformed requests. */
import { Data, Effect } from "effect"
import * as Http from "node:http"
import { connect } from "node:net"
import { setImmediate } from "node:timers/promises"
import { eventually } from "../../../test/fixtures/eventually.ts"

export interface Response {
  readonly status: number
  readonly headers: Http.IncomingHttpHeaders
  readonly text: string
}

export interface Options {
  readonly body?: string | Uint8Array
  readonly headers?: Http.OutgoingHttpHeaders
}

export class ClientError extends Data.TaggedError("ClientError")<{ readonly cause: unknown }> {}

/** Sends one request to `host:port`, with the path unmodified. */
export const request = (at: string, method: string, path: string, { body, headers = {} }: Options = {}) =>
  Effect.callback<Response, ClientError>((resume) => {
    const [host = "", port = ""] = at.split(":")
    const outgoing = Http.request({ host, port, method, path, headers, agent: false }, (response) => {
      const chunks: Array<Buffer> = []
      response.on("data", (chunk: Buffer) => chunks.push(chunk))
      response.on("end", () => {
        const { headers, statusCode: status = 0 } = response
        resume(Effect.succeed({ status, headers, text: Buffer.concat(chunks).toString() }))
      })
    })
    outgoing.on("error", (cause) => resume(Effect.fail(new ClientError({ cause }))))
    outgoing.end(body)
    return Effect.sync(() => outgoing.destroy())
  })

/** Sends a request, and returns the status and the parsed JSON body. */
export const requestJson = (at: string, method: string, path: string, body?: string | Uint8Array) =>
  Effect.map(
    request(at, method, path, body === undefined ? {} : { body }),
    ({ status, text }): readonly [number, unknown] => [status, JSON.parse(text)]
  )

/** Sends one chunk per event loop iteration, and returns everything received until the server closes the connection. */
export const raw = (at: string, ...chunks: ReadonlyArray<string>) =>
  Effect.callback<string, ClientError>((resume) => {
    const [host = "", port = ""] = at.split(":")
    const socket = connect({ host, port: Number(port), noDelay: true }, async () => {
      for (const chunk of chunks) {
        socket.write(chunk)
        await setImmediate()
      }
    })
    let text = ""
    socket.setEncoding("utf8")
    socket.on("data", (chunk) => {
      text += chunk
    })
    socket.on("error", (cause) => resume(Effect.fail(new ClientError({ cause }))))
    socket.on("close", () => resume(Effect.succeed(text)))
    return Effect.sync(() => socket.destroy())
  })

/** Waits until a node reports that it is healthy. */
export const untilHealthy = (at: string) =>
  eventually(`${at} is healthy`, request(at, "GET", "/health"), { until: ({ status }) => status === 200 })

/** Reads a node's event stream until `isEnough`. */
export const events = (at: string, isEnough: (text: string) => boolean, path = "/events") =>
  Effect.promise(async (signal) => {
    const response = await fetch(`http://${at}${path}`, { signal })
    let text = ""
    for await (const chunk of response.body ?? []) {
      text += Buffer.from(chunk).toString()
      if (isEnough(text)) break
    }
    return { type: response.headers.get("content-type"), text }
  })

/** Sends the bytes, then disconnects either immediately or when the response starts. */
export const disconnect = (at: string, bytes: string, when: "immediately" | "on response") =>
  Effect.callback<void, ClientError>((resume) => {
    const [host = "", port = ""] = at.split(":")
    const socket = connect({ host, port: Number(port) })
    const end = () => socket.resetAndDestroy()
    socket.on("close", () => resume(Effect.void))
    socket.on("error", (cause) => resume(Effect.fail(new ClientError({ cause }))))
    socket.write(bytes, () => when === "immediately" ? end() : socket.once("data", end))
  })
