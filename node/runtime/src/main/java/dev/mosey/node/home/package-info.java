/**
 * Manages the jobs submitted on this node: commits the decisions of {@code policy.home} to the
 * journal, runs their effects and answers queries. Start at {@link dev.mosey.node.home.Home} for
 * the messages, then read {@code HomeActor}.
 */
package dev.mosey.node.home;
