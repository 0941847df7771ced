/**
 * Decides which commands the apply pipeline must not hold back, because a reactive query or a job queue may be waiting
 * for their changes, or because they may change the schema.
 *
 * A command can change a table only if its SQL names that table or one of its sources. The names are searched in the
 * encoded command: a false match only applies it sooner.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Reactivity } from "effect/reactivity/Reactivity"
import { Buffer } from "node:buffer"
import type { Database } from "../../../sqlite/database/database.ts"
import type { TableSources } from "../../../sqlite/database/tableSources.ts"
import type { ApplyPipeline } from "../../../workers/applyPipeline.ts"
import type { Call } from "../../../workers/calls.ts"
import type { ChangeFeed } from "../../remote/changeFeed.ts"
import { whenDue } from "../../waiting.ts"
import { type Subscriptions, subscriptionsOf } from "./subscriptions.ts"

/** With more names than this, every command counts as observed, because the search would cost more than it saves. */
const maxNames = 100

/**
 * Until a schema change is applied, a write that it has made slow still skips its trial: see
 * `member/backend/writeTrial.ts`. Any byte can precede the keyword in an encoded command.
 */
const schemaChange = /(?:alter|analyze|create|drop)\b/i

/** Only the ASCII words of a name are compared, because SQL may escape its other characters. */
const mentions = (text: string, name: string): boolean => name.split(/\W+/).every((word) => text.includes(word))

const mayChange = (text: string, subscriptions: Subscriptions, sources: TableSources): boolean => {
  if (subscriptions.size > maxNames) return true
  const names = new Set(subscriptions.keys())
  // This loop also visits the names that it adds.
  for (const name of names) {
    if (names.size > maxNames || mentions(text, name)) return true
    for (const source of sources.get(name) ?? []) names.add(source)
  }
  return false
}

/** Connects the pipeline to the local subscribers, and to remote clients, whose polls ask for all tables. */
export const make = Effect.fnUntraced(
  function*(pipeline: ApplyPipeline, call: Call<Database>, reactivity: Reactivity, feed: ChangeFeed) {
    const subscriptions = subscriptionsOf(reactivity)
    /** A schema change replaces this object, which discards a load in progress. */
    let schema: { sources?: TableSources } = {}
    const needsSources = yield* Latch.make()
    const load = Effect.gen(function*() {
      const current = schema
      current.sources ??= yield* call("tableSources")
    })
    yield* Effect.forkScoped(whenDue(needsSources, load))
    feed.onPoll = () => pipeline.flush()
    feed.drained = pipeline.drained
    pipeline.isObserved = ({ payload }) => {
      if (feed.isAwaited) return true
      const text = Buffer.from(payload.buffer, payload.byteOffset, payload.length).toString("latin1")
      if (schemaChange.test(text)) return true
      if (subscriptions.size === 0) return false
      if (schema.sources !== undefined) return mayChange(text.toLowerCase(), subscriptions, schema.sources)
      needsSources.openUnsafe()
      return true
    }
    const onSchemaChange = (): void => {
      schema = {}
      // The buffered commands were judged by the previous schema.
      pipeline.flush()
    }
    return { onSchemaChange }
  }
)
