/**
 * A key-value state machine that uses its buffers as freely as the contract allows: it keeps them, changes them in
 * place, and overwrites or transfers them when it is done. `applyToModel` is the same machine on immutable values.
 */
import { Effect, Stream } from "effect"
import * as Bytes from "effect-raft/shared/Bytes"
import { crc32 } from "effect-raft/shared/Checksum"
import * as StateMachine from "effect-raft/StateMachine"
import type { SeededRandom } from "../fixtures/SeededRandom.ts"

export type Values = Map<number, Uint8Array>

/** A command is an operation, a key and a value. Its reply is the checksum of the key's new value. */
export const put = 1
export const increment = 2

export const applyToModel = (model: Values, command: Uint8Array): number => {
  const key = command[1]!
  const old = model.get(key) ?? new Uint8Array(0)
  model.set(key, command[0] === put ? command.slice(2) : old.map((byte) => byte + 1))
  return crc32(model.get(key)!)
}

/** Each value follows its key and its length in four bytes. */
export const serialize = (values: Values): Uint8Array =>
  Bytes.concat(
    [...values].toSorted(([left], [right]) => left - right).flatMap((
      [key, value]
    ) => [Uint8Array.of(key), new Uint8Array(Uint32Array.of(value.length).buffer), value])
  )

/** The values are views of `bytes`. */
const parse = (bytes: Uint8Array): Values => {
  const values: Values = new Map()
  for (let at = 0; at < bytes.length;) {
    const end = at + 5 + new DataView(bytes.buffer, bytes.byteOffset).getUint32(at + 1, true)
    values.set(bytes[at]!, bytes.subarray(at + 5, end))
    at = end
  }
  return values
}

/** Moves the memory to a new array, as `postMessage` does. Every view of the old buffer becomes empty. */
export const transfer = (bytes: Uint8Array): Uint8Array =>
  structuredClone(bytes, { transfer: [bytes.buffer as ArrayBuffer] })

export class Overwriter {
  values: Values = new Map()
  readonly counts = { applied: 0, restores: 0, snapshots: 0, hashes: 0, rebuilds: 0 }
  readonly #random: SeededRandom

  constructor(random: SeededRandom) {
    this.#random = random
  }

  #apply({ payload }: StateMachine.Command): number {
    this.counts.applied++
    const command = this.#random.happens() ? transfer(payload) : payload
    const key = command[1]!
    const old = this.values.get(key) ?? new Uint8Array(0)
    if (command[0] === put) old.fill(0xee)
    else old.forEach((byte, at) => old[at] = byte + 1)
    this.values.set(key, command[0] === put ? command.subarray(2) : old)
    command.fill(0xee, 0, 2)
    return crc32(this.values.get(key)!)
  }

  /** Yields all chunks in one buffer. Its size differs each time, so members never make the same mistake. */
  *#refilled(bytes: Uint8Array, count: "hashes" | "snapshots") {
    const buffer = new Uint8Array(this.#random.between(10_000, 100_000))
    for (let at = 0; at < bytes.length; at += buffer.length) {
      const piece = bytes.subarray(at, at + buffer.length)
      buffer.set(piece)
      yield buffer.subarray(0, piece.length)
    }
    transfer(buffer.fill(0xee))
    this.counts[count]++
  }

  #restore(bytes: Uint8Array): void {
    this.counts.restores++
    for (const old of this.values.values()) old.fill(0xee)
    this.values = parse(bytes)
  }

  readonly #keep = (): StateMachine.KeptState => {
    const bytes = serialize(this.values)
    return { form: "values", bytes: () => this.#refilled(bytes, "hashes") }
  }

  readonly #repair: StateMachine.Repair = { discard: Effect.void, onRebuilt: () => void this.counts.rebuilds++ }

  /** Returns the bytes of a chunk for `restore`. A chunk that is kept must not change while later ones arrive. */
  #consume(chunk: Uint8Array): Uint8Array {
    if (this.#random.happens()) return chunk
    const copy = new Uint8Array(chunk)
    chunk.fill(0xee)
    return copy
  }

  /** The machine from `StateMachine.make`. */
  made(): StateMachine.StateMachine["Service"] {
    const machine = StateMachine.make({
      apply: (command) => this.#apply(command),
      read: () => crc32(serialize(this.values)),
      snapshot: () => this.#refilled(serialize(this.values), "snapshots"),
      restore: (bytes) => this.#restore(this.#random.happens() ? transfer(bytes) : bytes),
      keep: this.#keep
    })
    return { ...machine, repair: this.#repair }
  }

  /** The machine as a direct implementation, which streams its snapshots. */
  direct(): StateMachine.StateMachine["Service"] {
    return {
      apply: (commands) => Effect.map(Effect.yieldNow, () => commands.map((command) => this.#apply(command))),
      read: () => Effect.sync(() => crc32(serialize(this.values))),
      snapshot: Effect.sync(() =>
        Stream.fromIterable(this.#refilled(serialize(this.values), "snapshots"), { chunkSize: 1 })
      ),
      restore: (chunks) =>
        Stream.runCollect(Stream.map(chunks, (chunk) => this.#consume(chunk))).pipe(
          Effect.flatMap((kept) => Effect.sync(() => {
            this.#restore(Bytes.concat(kept))
            for (const chunk of kept) chunk.fill(0xee)
          }))
        ),
      keep: this.#keep,
      repair: this.#repair
    }
  }
}
