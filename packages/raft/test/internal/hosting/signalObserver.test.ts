import { assert, it } from "@effect/vitest"
import { EventEmitter } from "node:events"
import * as SignalObserver from "../../../src/internal/hosting/signalObserver.ts"

const make = () => {
  const [host, calls] = [new EventEmitter(), [] as Array<string>]
  const observer = SignalObserver.make(host, "SIGINT", () => calls.push("observer"))
  const handler = () => calls.push(`handler of ${host.listenerCount("SIGINT")}`)
  return { calls, handler, host, observer }
}

it("leaves a signal its default action while the application has no listener", async () => {
  const { handler, host, observer } = make()
  observer.start()
  assert.strictEqual(host.listenerCount("SIGINT"), 0)
  await Promise.resolve(host.on("SIGINT", handler))
  host.off("SIGINT", handler)
  assert.strictEqual(host.listenerCount("SIGINT"), 0)
})

it("runs once and first, and is not counted by a handler that was added before or after it", async () => {
  const { calls, handler, host, observer } = make()
  host.on("SIGINT", handler)
  observer.start()
  await Promise.resolve(host.prependListener("SIGINT", handler))
  for (const _ of [1, 2]) host.emit("SIGINT")
  assert.deepStrictEqual(calls, ["observer", ...Array(4).fill("handler of 2")])
})

it("leaves no listener once it has stopped, and can start again", async () => {
  const { calls, handler, host, observer } = make()
  observer.start()
  host.on("SIGINT", handler)
  await Promise.resolve(observer.stop())
  assert.deepStrictEqual([host.eventNames(), host.listenerCount("SIGINT")], [["SIGINT"], 1])
  observer.start()
  host.emit("SIGINT")
  assert.deepStrictEqual(calls, ["observer", "handler of 1"])
})
