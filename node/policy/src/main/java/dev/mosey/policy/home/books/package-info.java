/**
 * The durable job records of a home, their indexes and their snapshot format. Only events change
 * the records. Start at {@code Books}.
 */
package dev.mosey.policy.home.books;
