/**
 * Orders the DNS records of a name so that a frozen process does not hide the other records.
 *
 * Node tries the next record only if the TCP connection fails, but the kernel accepts connections for a frozen process.
 * A record that has accepted a connection and sent nothing therefore goes last in the next dial.
 */
import type { LookupFunction, Socket } from "node:net"
import { lookup } from "./hostLookup.ts"

const maxSilentRecords = 1024

const keyOf = (address: string, record: string | undefined): string => `${address} ${record}`

export class RecordOrder {
  /** The records that have not responded to their last connection, oldest first. */
  readonly #silent = new Set<string>()

  /** The lookup for a dial of `address`. It keeps the resolver's order among the records that are not silent. */
  lookupFor(address: string): LookupFunction {
    return (name, options, done) =>
      lookup(name, options, (error, records, family) => {
        if (!Array.isArray(records)) return done(error, records, family)
        const silent = [...this.#silent]
        const rank = (record: string) => silent.indexOf(keyOf(address, record))
        done(error, records.toSorted((left, right) => rank(left.address) - rank(right.address)), family)
      })
  }

  /** Counts the record to which `socket` connects as silent. Returns the function to call when it responds. */
  watch(address: string, socket: Socket): () => void {
    let key = ""
    socket.once("connect", () => {
      key = keyOf(address, socket.remoteAddress)
      this.#silent.delete(key)
      const [oldest] = this.#silent
      if (oldest !== undefined && this.#silent.size >= maxSilentRecords) this.#silent.delete(oldest)
      this.#silent.add(key)
    })
    return () => void this.#silent.delete(key)
  }
}
