/**
 * Prints the CPU seconds that JSON alone needs to write and read the records of `typedSize.ts`.
 *
 *     node --expose-gc typedSizeFloor.ts <records>
 */
import { HashMap } from "effect"
import * as Users from "./Users.ts"

const cpuSecondsOf = (work: () => unknown): number => {
  gc?.()
  const before = process.cpuUsage()
  work()
  const { system, user } = process.cpuUsage(before)
  return (system + user) / 1e6
}

const entries = Users.entriesOf(0, Number(process.argv[2]))
// The first pass also flattens the concatenated strings, so it is not measured.
const text = JSON.stringify(entries)

console.log(JSON.stringify({
  write: cpuSecondsOf(() => JSON.stringify(entries)),
  read: cpuSecondsOf(() => HashMap.fromIterable(JSON.parse(text)))
}))
