/**
 * Loads the driver eagerly with `Raft`, so that a node starts without waiting for a dynamic import.
 *
 * Bundlers drop this module, because it exports nothing and the package declares no side effects.
 */
import * as LazyLoad from "./lazyLoad.ts"
import * as StartNode from "./startNode.ts"

LazyLoad.provide(StartNode)
