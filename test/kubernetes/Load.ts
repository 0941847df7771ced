/** Stands in for kube-proxy and the clients: four writes a second, each on a new connection, and none retried. */
import { randomInt, randomUUID } from "node:crypto"
import { request } from "node:http"
import type { View } from "./cluster/View.ts"

export interface Write {
  readonly id: string
  /** The HTTP status, or why there was none. */
  readonly result: string
  readonly endedAt: number
}

export const isAcknowledged = ({ result }: Write): boolean => result === "201"

export class Load {
  readonly writes: Array<Promise<Write>> = []
  #timer: NodeJS.Timeout | undefined
  readonly #view: View
  readonly #namespace: string

  constructor(view: View, namespace: string) {
    this.#view = view
    this.#namespace = namespace
  }

  /** As kube-proxy does, it falls back to terminating pods that still serve. */
  #send(method: string, id: string): Promise<string> {
    const all = this.#view.endpointsOf("jobs-http", this.#namespace)
    const ready = all.filter(({ conditions }) => conditions.ready)
    const usable = ready.length > 0 ? ready : all.filter(({ conditions }) => conditions.serving)
    if (usable.length === 0) return Promise.resolve("no endpoint")
    const host = usable[randomInt(usable.length)]?.addresses[0]
    const options = { agent: false, host, port: 8080, method, path: `/jobs/${id}`, signal: AbortSignal.timeout(10_000) }
    return new Promise((resolve) => {
      request(options, (response) => resolve(`${response.resume().statusCode}`))
        .on("error", (error) => resolve(options.signal.aborted ? "timeout" : error.message))
        .end()
    })
  }

  start(): void {
    this.#timer ??= setInterval(() => {
      const id = randomUUID()
      this.writes.push(this.#send("PUT", id).then((result) => ({ id, result, endedAt: Date.now() })))
    }, 250)
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer)
    this.#timer = undefined
    await Promise.all(this.writes)
  }

  /** Reads every acknowledged write back, and returns their number. Throws if one is missing. */
  async verify(): Promise<number> {
    await this.stop()
    const acknowledged = (await Promise.all(this.writes)).filter(isAcknowledged)
    const left = acknowledged.values()
    await Promise.all(Array.from({ length: 8 }, async () => {
      for (const { id } of left) {
        const result = await this.#send("GET", id)
        if (result !== "200") throw new Error(`reading the acknowledged write ${id} gave ${result}`)
      }
    }))
    return acknowledged.length
  }
}
