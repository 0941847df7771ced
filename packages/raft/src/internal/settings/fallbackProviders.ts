/**
 * Reads each fallback of a combined `ConfigProvider` separately, so that its keys can be listed.
 *
 * `ConfigProvider.orElse` answers with the first provider that has a path. If the environment has `RAFT_ID`, the keys
 * below `RAFT` therefore omit those of an added `.env` file. However, `mapInput` transforms the path for each provider
 * in turn, so a provider can be skipped by asking it for a path that it does not have.
 */
import * as ConfigProvider from "effect/ConfigProvider"
import * as Effect from "effect/Effect"

export type Load = (path: ConfigProvider.Path) => Effect.Effect<ConfigProvider.Node | undefined>

const absent = ["EFFECT_RAFT_ABSENT"]

/** A provider may reject a path that it does not know, which must not stop a node. */
const lenient = (provider: ConfigProvider.ConfigProvider): Load => (path) =>
  Effect.catchCause(Effect.suspend(() => provider.load(path)), () => Effect.undefined)

/** Loads `path` from the provider at `position` alone, and counts the providers that were asked. */
const ask = Effect.fnUntraced(
  function*(combined: ConfigProvider.ConfigProvider, position: number, path: ConfigProvider.Path) {
    let asked = 0
    const node = yield* lenient(ConfigProvider.mapInput(combined, (own) => asked++ === position ? own : absent))(path)
    return { node, asked }
  }
)

/** Returns a loader for each provider after the first. */
export const of = (combined: ConfigProvider.ConfigProvider): Effect.Effect<ReadonlyArray<Load>> =>
  Effect.map(
    ask(combined, -1, absent),
    ({ asked }) =>
      Array.from(
        { length: asked - 1 },
        (_, index): Load => (path) => Effect.map(ask(combined, index + 1, path), ({ node }) => node)
      )
  )
