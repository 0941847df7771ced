/** The file that stands for a log which a search of the node's data directory would not find. */
import type { Loaded } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { makeDirectory } from "../disk/disk.ts"
import * as SmallFile from "../disk/smallFile.ts"
import { ifReadable } from "./findLogs.ts"

const name = "custom-storage.txt"

export const pathIn = (directory: string): string => join(directory, name)

const diskLine = ({ incarnation }: Loaded) => `Disk ID: ${incarnation}.`

const textOf = (path: string) => ifReadable(() => readFileSync(path, "utf8")) ?? ""

/** Whether the marker at `path` stands for this storage. */
export const isFor = (path: string, loaded: Loaded): boolean => textOf(path).includes(diskLine(loaded))

/** The storage that the marker at `path` names. */
export const storageOf = (path: string): string =>
  /^This node keeps its log in (.+)\.$/m.exec(textOf(path))?.[1] ?? "another storage"

/** Keeps an existing marker, which may be the only trace of another log. */
export const create = Effect.fnUntraced(function*(directory: string, storage: string, loaded: Loaded) {
  if (existsSync(pathIn(directory))) return
  const text = `This node keeps its log in ${storage}.\n${diskLine(loaded)}\n` +
    "While this file exists, the node refuses to start on another, empty storage.\n"
  yield* makeDirectory(directory)
  yield* SmallFile.replace(directory, name, Buffer.from(text))
})
