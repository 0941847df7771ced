/** A minimal client of the rig's API server. */
import { readFileSync } from "node:fs"
import type { IncomingMessage } from "node:http"
import { Agent, request } from "node:https"
import { createInterface } from "node:readline"
import { text } from "node:stream/consumers"
import { setTimeout as sleep } from "node:timers/promises"
import type { Resource } from "./objects.ts"

export const apiPort = 6443

export class ApiError extends Error {
  /** The object was deleted or changed since it was read. */
  readonly isOutdated: boolean

  constructor(request: string, status: number, body: string) {
    super(`${request}: ${status} ${body}`)
    this.isOutdated = status === 404 || status === 409
  }
}

/** The objects of one kind, kept current. */
export class Watched<A extends Resource> {
  readonly byUid = new Map<string, A>()

  all(namespace?: string): ReadonlyArray<A> {
    return [...this.byUid.values()].filter(({ metadata }) =>
      namespace === undefined || metadata.namespace === namespace
    )
  }

  named(name: string, namespace?: string): A | undefined {
    return this.all(namespace).find(({ metadata }) => metadata.name === name)
  }
}

export class Api {
  readonly #agent = new Agent({ keepAlive: true })
  readonly #token: string
  readonly #certificate: string

  constructor(token: string, certificate: string) {
    this.#token = token
    this.#certificate = certificate
  }

  async #open(method: string, path: string, body?: object): Promise<IncomingMessage> {
    const content = body === undefined ? "" : JSON.stringify(body)
    const headers = {
      authorization: `Bearer ${this.#token}`,
      "content-length": Buffer.byteLength(content),
      "content-type": method === "PATCH" ? "application/strategic-merge-patch+json" : "application/json"
    }
    const server = { agent: this.#agent, ca: readFileSync(this.#certificate), host: "127.0.0.1", port: apiPort }
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request({ ...server, headers, method, path }, resolve).on("error", reject).end(content)
    })
    const { statusCode = 0 } = response
    if (statusCode >= 300) throw new ApiError(`${method} ${path}`, statusCode, await text(response))
    return response
  }

  async call(method: string, path: string, body?: object): Promise<string> {
    return text(await this.#open(method, path, body))
  }

  /** `delay` stands for the milliseconds that a change takes to reach its user. A broken watch ends the run. */
  watch<A extends Resource>(path: string, delay = 0): Watched<A> {
    const watched = new Watched<A>()
    const follow = async () => {
      const input = await this.#open("GET", `${path}?watch=1&resourceVersion=0&timeoutSeconds=86400`)
      for await (const line of createInterface({ input })) {
        const { object, type }: { readonly object: A; readonly type: string } = JSON.parse(line)
        if (type === "ERROR") throw new Error(`the watch of ${path} failed: ${line}`)
        const { uid } = object.metadata
        void sleep(delay).then(() => type === "DELETED" ? watched.byUid.delete(uid) : watched.byUid.set(uid, object))
      }
      throw new Error(`the watch of ${path} ended`)
    }
    void follow()
    return watched
  }
}
