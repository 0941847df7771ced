/** Verifies the logs of a stopped cluster: reopens each directory as a node would, and compares them. */
import { FileStorage } from "@effect-raft/storage"
import { Effect } from "effect"
import { Entries, type Storage } from "effect-raft"
import { createHash } from "node:crypto"

interface Log {
  /** The first retained index, and the last. */
  readonly first: number
  readonly last: number
  /** The digest of each chunk of the log, by first index. Chunks are aligned across nodes. */
  readonly chunks: ReadonlyMap<number, string>
}

/** The number of entries per digest. */
const chunkEntries = 4096

const digest = (entries: Entries.Entries): string => {
  const hash = createHash("sha256")
  for (let index = entries.first; index <= Entries.last(entries); index++) {
    hash.update(`${Entries.termAt(entries, index)} ${Entries.kindAt(entries, index)} `)
    hash.update(Entries.payloadAt(entries, index))
  }
  return hash.digest("hex")
}

const readChunk = Effect.fnUntraced(function*(storage: Storage.Storage["Service"], from: number, to: number) {
  const parts: Array<string> = []
  let next = from
  while (next <= to) {
    const entries = yield* storage.read(next, to, 1024 * 1024 * 1024)
    parts.push(digest(entries))
    next = Entries.last(entries) + 1
  }
  return parts.join()
})

const read = (directory: string, cluster: string, node: string) =>
  Effect.scoped(Effect.gen(function*() {
    const storage = yield* FileStorage.make({ directory })
    const { damaged, log } = yield* storage.open({ cluster, node, incarnation: 1 })
    if (damaged !== undefined) throw new Error(`${node} lost part of its log: ${damaged.found.message}`)
    const first = log.boundary.index + 1
    const chunks = new Map<number, string>()
    for (let from = Math.ceil(first / chunkEntries) * chunkEntries; from <= log.last; from += chunkEntries) {
      const to = from + chunkEntries - 1
      if (to <= log.last) chunks.set(from, yield* readChunk(storage, from, to))
    }
    const found: Log = { first, last: log.last, chunks }
    return found
  }))

/**
 * Throws unless a quorum has all `acknowledged` commands and the logs agree wherever they overlap. The nodes are n1, n2
 * and so on, in the order of `directories`.
 */
export const verify = async (
  directories: ReadonlyArray<string>,
  cluster: string,
  acknowledged: number
): Promise<void> => {
  const logs = await Effect.runPromise(
    Effect.forEach(directories, (directory, i) => read(directory, cluster, `n${i + 1}`))
  )
  const holding = logs.filter(({ last }) => last >= acknowledged).length
  if (holding * 2 <= logs.length) {
    throw new Error(
      `${acknowledged} commands were acknowledged, but the logs end at ${logs.map(({ last }) => last).join()}`
    )
  }
  for (const left of logs) {
    for (const right of logs) {
      for (const [from, chunk] of left.chunks) {
        const other = right.chunks.get(from)
        if (other !== undefined && other !== chunk) {
          throw new Error(`logs differ between ${from} and ${from + chunkEntries}`)
        }
      }
    }
  }
}
