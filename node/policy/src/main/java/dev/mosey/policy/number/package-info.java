/** Decides which job numbers a home may assign. */
package dev.mosey.policy.number;
