/**
 * A closed-loop HTTP load generator over keep-alive connections.
 *
 * It parses as little HTTP as possible, because it shares the machine with the server under test.
 */
import { connect, type Socket } from "node:net"

export interface HttpLoad {
  readonly perSecond: number
  /** In microseconds. */
  readonly p50: number
}

export interface Request {
  readonly method: string
  readonly path: string
  readonly body: string
}

/** The end offset of the first response in `text`; undefined if it is incomplete. */
const endOf = (text: string): number | undefined => {
  const head = text.indexOf("\r\n\r\n")
  if (head < 0) return undefined
  const length = /content-length: (\d+)/i.exec(text.slice(0, head))?.[1]
  if (length === undefined || !text.startsWith("HTTP/1.1 200")) throw new Error(`unexpected response: ${text}`)
  const end = head + 4 + Number(length)
  return text.length >= end ? end : undefined
}

/** Repeats one request on `connections` connections for `milliseconds`, after a warm-up of a quarter of that. */
export const run = async (
  address: string,
  { body, method, path }: Request,
  connections: number,
  milliseconds: number
): Promise<HttpLoad> => {
  const [host = "", port = ""] = address.split(":")
  const request = `${method} ${path} HTTP/1.1\r\nhost: ${address}\r\ncontent-length: ${body.length}\r\n\r\n${body}`
  const latencies: Array<number> = []
  const start = performance.now() + milliseconds / 4
  const end = start + milliseconds

  const client = (socket: Socket): Promise<void> =>
    new Promise((resolve, reject) => {
      let sent = 0
      let text = ""
      const send = () => {
        sent = performance.now()
        socket.write(request)
      }
      const onData = (data: string) => {
        text += data
        const length = endOf(text)
        if (length === undefined) return
        text = text.slice(length)
        const now = performance.now()
        if (now >= end) return void socket.destroy()
        if (now >= start) latencies.push(now - sent)
        send()
      }
      socket.setNoDelay(true).setEncoding("latin1").on("data", (data: string) => {
        try {
          onData(data)
        } catch (error) {
          socket.destroy(error instanceof Error ? error : new Error(String(error)))
        }
      })
      socket.once("connect", send).once("error", reject).once("close", () => resolve())
    })

  await Promise.all(Array.from({ length: connections }, () => client(connect(Number(port), host))))
  latencies.sort((left, right) => left - right)
  const middle = latencies[Math.floor(latencies.length / 2)] ?? Number.NaN
  return { perSecond: 1000 * latencies.length / milliseconds, p50: 1000 * middle }
}
