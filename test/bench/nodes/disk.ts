/**
 * Measures raw fsync latency: repeatedly appends 128 B to a file and calls `fdatasync`.
 *
 *     node disk.ts <directory> <milliseconds>
 *
 * It runs on a growing file, and on a zero-filled one, whose constant size avoids a file system journal write.
 */
import { closeSync, fdatasyncSync, fsyncSync, openSync, writeSync } from "node:fs"
import { join } from "node:path"

const [directory = "", milliseconds = ""] = process.argv.slice(2)
const record = new Uint8Array(128).fill(0x78)

/** The median latency in microseconds, on a file prefilled with `zeros` zero bytes. */
const measure = (name: string, zeros: number): number => {
  const file = openSync(join(directory, name), "w")
  writeSync(file, new Uint8Array(zeros))
  fsyncSync(file)
  const times: Array<number> = []
  const end = performance.now() + Number(milliseconds)
  for (let offset = 0; performance.now() < end; offset += record.length) {
    const start = performance.now()
    writeSync(file, record, 0, record.length, offset)
    fdatasyncSync(file)
    times.push(performance.now() - start)
  }
  closeSync(file)
  times.sort((left, right) => left - right)
  return 1000 * (times[Math.floor(times.length / 2)] ?? Number.NaN)
}

console.log(JSON.stringify({ growing: measure("growing", 0), zeroed: measure("zeroed", 16 * 1024 * 1024) }))
