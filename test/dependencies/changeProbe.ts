/**
 * Changes one private detail of a dependency, and prints how the feature that relies on it behaves:
 * `node changeProbe.ts FEATURE [changed]`.
 */
import { registerHooks } from "node:module"
import { StatementSync } from "node:sqlite"

/** Edits a module of Effect when it loads. */
const edit = (module: string, ...replacements: ReadonlyArray<readonly [from: string, to: string]>) =>
  registerHooks({
    load: (url, context, next) => {
      const loaded = next(url, context)
      if (!url.endsWith(`/effect/dist/${module}.js`)) return loaded
      const source = replacements.reduce((text, [from, to]) => {
        if (!text.includes(from)) throw new Error(`${module} no longer contains ${from}`)
        return text.replace(from, to)
      }, String(loaded.source))
      return { ...loaded, source }
    }
  })

const changes = {
  // The entry ends with the time from which it is stale.
  cache: () =>
    edit("persistence/Persistence", [
      "JSON.stringify([value, unsafeTtlToExpires(clock, ttl)])",
      "JSON.stringify([value, unsafeTtlToExpires(clock, ttl), clock.currentTimeMillisUnsafe() + 1000])"
    ]),
  // Times are stored as numbers, which SQLite sorts before any text.
  queue: () =>
    edit(
      "persistence/PersistedQueue",
      [`"0001_create_table":`, `"0003_numeric_times": Effect.void, $&`],
      ["strftime('%Y-%m-%d %H:%M:%f', 'now',", "unixepoch('now',"]
    ),
  transaction: () => edit("internal/effect", ["this._asyncContext = captureAsyncContext();", ""]),
  database: () => {
    const { run } = StatementSync.prototype
    StatementSync.prototype.run = function(this: StatementSync, ...args: ReadonlyArray<unknown>) {
      try {
        return Reflect.apply(run, this, args)
      } catch (error) {
        Reflect.deleteProperty(Object(error), "errcode")
        throw error
      }
    }
  }
}

const [feature, isChanged] = [process.argv[2] as keyof typeof changes, process.argv[3] !== undefined]
if (isChanged) changes[feature]()
await (await import("./features.ts")).print(feature)
