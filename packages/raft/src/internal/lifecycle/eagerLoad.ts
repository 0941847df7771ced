/**
 * Loads the driver together with `Raft`, so that a node starts without a pause.
 *
 * Bundlers leave this module out: nothing uses what it exports, and the package has no side effects that they must
 * keep.
 */
import * as LazyLoad from "./lazyLoad.ts"
import * as StartNode from "./startNode.ts"

LazyLoad.provide(StartNode)
