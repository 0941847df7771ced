/** The readiness probe of one run of a container. */
import { get } from "node:http"
import type { ContainerSpec } from "./objects.ts"

export class Probe {
  isReady: boolean
  #failures = 0
  #dueAt = Date.now() + 1000
  readonly #settings: ContainerSpec["readinessProbe"]
  readonly #host: string

  constructor({ readinessProbe }: ContainerSpec, host: string) {
    this.isReady = readinessProbe === undefined
    this.#settings = readinessProbe
    this.#host = host
  }

  runIfDue(): void {
    if (this.#settings === undefined || Date.now() < this.#dueAt) return
    const { failureThreshold, httpGet: { path, port }, periodSeconds, timeoutSeconds } = this.#settings
    this.#dueAt = Date.now() + periodSeconds * 1000
    const record = (isSuccess: boolean) => {
      this.#failures = isSuccess ? 0 : this.#failures + 1
      this.isReady = isSuccess || (this.isReady && this.#failures < failureThreshold)
    }
    const options = { agent: false, host: this.#host, path, port, signal: AbortSignal.timeout(timeoutSeconds * 1000) }
    get(options, (response) => record(response.resume().statusCode === 200)).on("error", () => record(false))
  }
}
