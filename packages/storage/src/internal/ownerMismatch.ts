/** The error of both backends for a file that another node has created. */
import { Foreign, type Identity, StorageError } from "effect-raft/Storage"

const describe = ({ cluster, node }: Identity) => `node ${node} of cluster ${cluster}`

export const errorOf = (path: string, offset: number | undefined, expected: Identity, found: Identity): StorageError =>
  new StorageError({
    reason: new Foreign({
      path,
      ...offset !== undefined && { offset },
      expected: describe(expected),
      found: describe(found),
      ...found.cluster === expected.cluster ? { owner: found.node } : { cluster: found.cluster }
    })
  })
