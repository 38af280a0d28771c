/**
 * The daemon's side of the keeper, which runs workloads and kills them when their leases expire.
 *
 * <p>{@link dev.mosey.node.keeper.Keepers#start} returns a {@link dev.mosey.node.keeper.Keeper},
 * the client of {@code mosd-keeper} (see {@code node/keeper} for the protocol). This package does
 * not use actors. Callbacks run on a keeper thread and must not block.
 */
package dev.mosey.node.keeper;
