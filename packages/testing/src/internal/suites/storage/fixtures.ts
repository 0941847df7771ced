/** Fixtures for `StorageTest`. */
import { assert } from "@effect/vitest"
import type { Log, State } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import * as Recovery from "effect-raft/Recovery"
import * as StorageWrapper from "effect-raft/shared/StorageWrapper"
import { type Identity, type Loaded, Storage, type StorageError, type StorageWrite } from "effect-raft/Storage"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import { withoutUndefined } from "../withoutUndefined.ts"

/** Creates an empty disk and returns a layer that opens it. */
export type MakeDisk<E> = Effect.Effect<Layer.Layer<Storage, E>, E, Scope.Scope>

export const identity: Identity = { cluster: "test", node: "n1", incarnation: 7 }

export const noFiles = "the storage lacks `files`: a member saves no checkpoint, and cannot set a diverged state aside"

/** Returns a write with only these parts. */
export const write = (parts: Partial<StorageWrite>): StorageWrite => ({
  hardState: undefined,
  truncateAfter: undefined,
  entries: undefined,
  boundary: undefined,
  ...parts
})

/** Returns an empty snapshot at this boundary. */
export const emptySnapshot = (boundary: Log.Boundary): Log.Snapshot => ({ ...boundary, size: 0, checksum: 0 })

/** Returns the log without entry sizes, which a storage need not keep. */
export const withoutSizes = (log: Log.Log): Log.Log => ({ ...log, sizes: [] })

/** Reduces a recovered state to the fields that every `Storage` must preserve. */
export const guaranteed = ({ hardState, log, snapshot }: State.Recovered): State.Recovered => ({
  hardState,
  log: withoutSizes(log),
  ...(snapshot && { snapshot })
})

/** Asserts that `open` returned the state of a new storage. An optional field may be missing or undefined. */
export const assertFresh = (loaded: Loaded): void => {
  const { alarms, damaged, hardState, incarnation, log, snapshot, snapshotAge } = loaded
  assert.deepStrictEqual(
    withoutUndefined({ hardState, log, snapshot, incarnation, damaged, alarms, snapshotAge }),
    withoutUndefined({ ...Recovery.fresh, incarnation: identity.incarnation })
  )
}

const bytesOf = (text: string): Uint8Array => Uint8Array.from(text, (letter) => letter.charCodeAt(0))

export const textOf = (bytes: Uint8Array): string => String.fromCharCode(...bytes)

/** Returns `count` commands of one term. Each payload contains its index and term. */
export const commands = (first: number, term: number, count: number): Entries.Entries => {
  const payloads = Array.from({ length: count }, (_, offset) => bytesOf(`entry ${first + offset} of term ${term}`))
  return Entries.commands(first, term, payloads)
}

export type Opened = Storage["Service"] & { readonly loaded: Loaded }

/** Builds the layer, opens the storage, uses it, and closes everything. */
export const withStorage = <E, A, E2>(
  layer: Layer.Layer<Storage, E>,
  use: (storage: Opened) => Effect.Effect<A, E2, Scope.Scope>,
  self: Identity = identity
): Effect.Effect<A, E | E2 | StorageError> =>
  Effect.scoped(Effect.gen(function*() {
    const storage = Context.get(yield* Layer.build(Layer.fresh(layer)), Storage)
    const loaded = yield* storage.open(self)
    return yield* use({ ...StorageWrapper.withOpen(storage, (other) => storage.open(other)), loaded })
  }))

export const load = <E>(layer: Layer.Layer<Storage, E>) => withStorage(layer, ({ loaded }) => Effect.succeed(loaded))

/** Reads the entries in [from, to], formatted as `term/kind/payload`. */
export const allFrom: (
  storage: Storage["Service"],
  from: number,
  to: number
) => Effect.Effect<ReadonlyArray<string>, StorageError> = Effect.fnUntraced(function*(storage, from, to) {
  const found: Array<string> = []
  while (from + found.length <= to) {
    const entries = yield* storage.read(from + found.length, to, 1000)
    assert.isTrue(Entries.isWellFormed(entries), "`read` must return well-formed entries")
    assert.strictEqual(entries.first, from + found.length, "`read` must start at `from`")
    for (let index = entries.first; index <= Entries.last(entries); index++) {
      const payload = textOf(Entries.payloadAt(entries, index))
      found.push(`${Entries.termAt(entries, index)}/${Entries.kindAt(entries, index)}/${payload}`)
    }
  }
  return found
})

export const expected = (from: number, to: number, term: number): ReadonlyArray<string> =>
  Array.from({ length: to - from + 1 }, (_, offset) => `${term}/1/entry ${from + offset} of term ${term}`)

const errorOf = <A, E>(effect: Effect.Effect<A, E>) =>
  Effect.match(effect, {
    onFailure: (error) => error,
    onSuccess: () => assert.fail("the call succeeded, but the rule in this case's title requires a `StorageError`")
  })

export const reasonOf = <A, E>(effect: Effect.Effect<A, E | StorageError>) =>
  Effect.map(errorOf(effect), (error) => {
    if (typeof error === "object" && error !== null && "reason" in error) {
      const { reason } = error
      if (typeof reason === "object" && reason !== null && "_tag" in reason) return reason._tag
    }
    return error
  })
