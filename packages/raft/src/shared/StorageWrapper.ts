/** Wraps a storage without a spread, which would lose the methods of a class. */
import type { Storage, Write } from "../Storage.ts"
import * as Volatility from "./Volatility.ts"

type Service = Storage["Service"]

const writeOf = (storage: Service): Write => {
  const write: Write = (writes, options) => storage.write(writes, options)
  const { now } = storage.write
  return now === undefined ? write : Object.assign(write, { now })
}

/**
 * Returns a storage with another `open`. Its other functions call the methods of `storage`.
 *
 * @category combinators
 */
export const withOpen = (storage: Service, open: Service["open"]): Service => {
  const { archive, erasure, files, maxEntryBytes } = storage
  const wrapper = {
    open,
    write: writeOf(storage),
    read: (from, to, maxBytes) => storage.read(from, to, maxBytes),
    takeSnapshot: (index, bytes) => storage.takeSnapshot(index, bytes),
    readSnapshot: (snapshot, offset, length) => storage.readSnapshot(snapshot, offset, length),
    ...storage.keepAlarms && { keepAlarms: storage.keepAlarms.bind(storage) },
    ...storage.size && { size: storage.size.bind(storage) },
    ...storage.snapshots && { snapshots: storage.snapshots.bind(storage) },
    ...storage.watch && { watch: storage.watch.bind(storage) },
    ...files && { files },
    ...archive && { archive },
    ...erasure && { erasure },
    ...maxEntryBytes !== undefined && { maxEntryBytes },
    // The replaced `open` may carry the mark of a volatile storage.
    isVolatile: Volatility.isVolatile(storage)
  } satisfies Service
  // This stops compiling if the interface gets a member that the wrapper lacks.
  return wrapper satisfies Record<Exclude<keyof Service, keyof typeof wrapper>, never>
}
