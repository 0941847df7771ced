/** Tests how browser tabs share the browser's limited connections. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Scope } from "effect"
import * as BrowserTabs from "../../../../../src/internal/remote/client/http/browserTabs.ts"

/** The locks that all tabs of a browser share. */
const makeLocks = () => {
  const held = new Set<string>()
  const request: NonNullable<BrowserTabs.Page["locks"]>["request"] = async (name, _, use) => {
    if (held.has(name)) return use(null)
    held.add(name)
    await use({ name })
    held.delete(name)
  }
  return { held, request }
}

/** A tab that can be hidden and closed. */
const open = Effect.fnUntraced(function*(locks: BrowserTabs.Page["locks"]) {
  const listeners = new Set<() => void>()
  const document = {
    visibilityState: "visible",
    addEventListener: (_: string, listener: () => void) => void listeners.add(listener),
    removeEventListener: (_: string, listener: () => void) => void listeners.delete(listener)
  }
  const scope = yield* Scope.make()
  const tab = yield* Scope.provide(BrowserTabs.ofPage({ document, locks }), scope)
  const show = (visibilityState: "visible" | "hidden") =>
    Effect.sync(() => {
      document.visibilityState = visibilityState
      for (const listener of listeners) listener()
    })
  return { ...tab, show, close: Scope.close(scope, Exit.void), listeners }
})

describe("a tab", () => {
  it.effect("keeps a request open if it is visible and holds one of the four locks", () =>
    Effect.gen(function*() {
      const locks = makeLocks()
      const [a, b, c, ...others] = [
        yield* open(locks),
        yield* open(locks),
        yield* open(locks),
        yield* open(locks),
        yield* open(locks),
        yield* open(locks)
      ]
      const delaysOf = Effect.forEach(({ delay }: BrowserTabs.BrowserTabs) => delay)
      assert.deepStrictEqual(yield* delaysOf([a, b, c, ...others]), [
        undefined,
        undefined,
        undefined,
        undefined,
        2000,
        2000
      ])
      yield* a.show("hidden")
      assert.strictEqual(yield* a.delay, 15_000)
      yield* b.close
      yield* Effect.yieldNow
      assert.deepStrictEqual(yield* delaysOf(others), [undefined, undefined, undefined])
      yield* a.show("visible")
      assert.strictEqual(yield* a.delay, 2000)
      yield* c.leave
      yield* Effect.yieldNow
      assert.isUndefined(yield* a.delay)
    }))

  it.effect("without locks keeps a request open as long as it is visible", () =>
    Effect.gen(function*() {
      const tab = yield* open(undefined)
      assert.isUndefined(yield* tab.delay)
      const changed = yield* Effect.forkChild(tab.changed, { startImmediately: true })
      yield* tab.show("hidden")
      yield* Effect.yieldNow
      assert.isDefined(changed.pollUnsafe())
      yield* Fiber.interrupt(yield* Effect.forkChild(tab.changed, { startImmediately: true }))
      assert.strictEqual(tab.listeners.size, 0)
      assert.strictEqual(yield* tab.delay, 15_000)
    }))

  it.effect("does not leak a lock if it is closed while acquiring one", () =>
    Effect.gen(function*() {
      const locks = makeLocks()
      const request: typeof locks.request = async (...lock) => {
        await Promise.resolve()
        return locks.request(...lock)
      }
      const tab = yield* open({ request })
      yield* Fiber.interrupt(yield* Effect.forkChild(tab.delay, { startImmediately: true }))
      yield* tab.close
      yield* Effect.yieldNow
      assert.strictEqual(locks.held.size, 0)
    }))

  it.effect("keeps no request open if the browser denies access to locks", () =>
    Effect.gen(function*() {
      const tab = yield* open({ request: () => Promise.reject(new Error("SecurityError")) })
      assert.strictEqual(yield* tab.delay, 2000)
    }))
})
