/** Builds the same node with `RaftNode.layer` or `RaftNode.serve`. With `layer`, it runs on 0.6.0 and later. */
import { RaftNode } from "@effect-raft/node"
import { Layer } from "effect"
import type { Storage, StorageError } from "effect-raft/Storage"

export type Constructor = "layer" | "serve"

/** The constructor that this program's arguments name. */
export const fromArguments: Constructor = process.argv.includes("serve") ? "serve" : "layer"

interface Options<E, R> extends RaftNode.Options<E, R> {
  readonly storage?: Layer.Layer<Storage, StorageError>
}

export const nodeLayer = <const Selves extends ReadonlyArray<unknown>, E = never, R = never>(
  constructor: Constructor,
  services: RaftNode.Services<Selves>,
  options: Options<E, R>
): ReturnType<typeof RaftNode.layer<Selves, E, R, never, never, StorageError>> => {
  if (constructor === "layer") return RaftNode.layer<Selves, E, R, never, never, StorageError>(services, options)
  const { allowsInsecure, listen, migrate, storage = RaftNode.layerFiles, ...settings } = options
  return RaftNode.serve<Selves, E, R>(services, { migrate }).pipe(
    Layer.provide([storage, RaftNode.layerTcp({ allowsInsecure, listen })]),
    Layer.provide(RaftNode.layerSettings(settings))
  )
}
