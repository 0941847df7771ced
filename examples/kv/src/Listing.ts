/** Lists keys in order. Long lists are serialized incrementally, so they do not block the event loop. */
import { Effect, Stream } from "effect"
import { SortedMap } from "effect-raft"
import type * as Kv from "./Kv.ts"
import type * as Reply from "./Reply.ts"

export interface ListOptions {
  readonly prefix: string
  readonly after: string
  readonly limit: number | undefined
}

/** The approximate chunk size, in characters. The whole response may exceed the maximum string length. */
const chunkLength = 64 * 1024

/** Lazily yields the matching keys and their values, in order. */
export function* find(entries: Kv.Snapshot["entries"], { after, prefix }: Omit<ListOptions, "limit">) {
  for (const entry of SortedMap.range(entries, { from: after > prefix ? after : prefix })) {
    if (!entry[0].startsWith(prefix)) return
    if (entry[0] !== after) yield entry
  }
}

/**
 * Serializes the JSON directly, because a JavaScript object would reorder numeric keys and mishandle "__proto__". If
 * more keys follow, `next` is the cursor for the next page.
 */
function* print({ entries, index }: Kv.Snapshot, options: ListOptions): Generator<string, void> {
  let text = `{"entries":{`
  let last: string | undefined
  let count = 0
  let hasMore = false
  for (const [key, { value }] of find(entries, options)) {
    hasMore = count === options.limit
    if (hasMore) break
    text += `${count === 0 ? "" : ","}${JSON.stringify(key)}:${JSON.stringify(value)}`
    last = key
    count++
    if (text.length < chunkLength) continue
    yield text
    text = ""
  }
  yield `${text}},"index":${index}${hasMore ? `,"next":${JSON.stringify(last)}` : ""}}`
}

/** The body of one page of results: a string if it is short, otherwise a stream. */
export const page = (snapshot: Kv.Snapshot, options: ListOptions): Reply.Reply["body"] => {
  const rest = print(snapshot, options)
  const first = rest.next().value ?? ""
  const second = rest.next()
  if (second.done === true) return first
  const chunks = Stream.concat(Stream.make(first, second.value), Stream.fromIterable(rest, { chunkSize: 1 }))
  return Stream.tap(chunks, () => Effect.yieldNow)
}
