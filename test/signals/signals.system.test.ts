/** Tests how a process with a node shuts down on signals and fatal errors. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { Agent, get } from "node:http"
import * as Child from "../fixtures/Child.ts"
import { programOf } from "../fixtures/programs.ts"

const program = programOf("server")

const start = (mode = "") => Child.start(process.execPath, [program, mode])

/** Starts ten keep-alive clients. If `isBusy`, each sends its next request as soon as it has a response. */
const startClients = (port: string, isBusy: boolean) => {
  const agent = new Agent({ keepAlive: true })
  const responses = { complete: 0, truncated: 0 }
  const send = () =>
    get({ port, host: "127.0.0.1", agent }, (response) => {
      let size = 0
      response.on("data", (chunk: Buffer) => void (size += chunk.length)).on("close", () => {
        if (size === 100_000) responses.complete++
        else responses.truncated++
        if (isBusy) send()
      })
    }).on("error", () => {})
  for (let client = 0; client < 10; client++) send()
  return responses
}

describe("a process with a node", () => {
  for (const isBusy of [true, false]) {
    it.live(`exits on SIGTERM while clients ${isBusy ? "keep sending requests" : "keep their connections open"}`, () =>
      Effect.gen(function*() {
        const { awaitOutput, exited, output, process: server } = yield* start()
        const responses = startClients(yield* awaitOutput(/port (\d+)/), isBusy)
        yield* awaitOutput(isBusy ? /request 50\n/ : /request 10\n/)
        server.kill("SIGTERM")
        // The server never gives up on a connection, so the test times out if the process waits for one.
        assert.strictEqual(yield* exited, 0, output())
        assert.include(output(), "shut down gracefully")
        if (isBusy) assert.isAtLeast(responses.complete, 10)
        assert.strictEqual(responses.truncated, 0)
      }))
  }

  it.live("shuts down gracefully on SIGHUP, with an exit code that requests a restart", () =>
    Effect.gen(function*() {
      const { awaitOutput, exited, output, process: server } = yield* start()
      yield* awaitOutput(/port (\d+)/)
      server.kill("SIGHUP")
      assert.strictEqual(yield* exited, 129, output())
      assert.include(output(), "shut down gracefully")
    }))

  it.live("keeps running on SIGHUP if the application has its own listener", () =>
    Effect.gen(function*() {
      const { awaitOutput, exited, output, process: server } = yield* start("own-hangup")
      yield* awaitOutput(/port (\d+)/)
      server.kill("SIGHUP")
      yield* awaitOutput(/reloading settings/)
      server.kill("SIGTERM")
      assert.strictEqual(yield* exited, 0, output())
    }))

  it.live("logs the cause and terminates if the node hits a fatal error in a worker thread", () =>
    Effect.gen(function*() {
      const { exited, output } = yield* start("thread")
      assert.strictEqual(yield* exited, "SIGKILL", output())
      assert.include(output(), "no space left on device")
    }))
})
