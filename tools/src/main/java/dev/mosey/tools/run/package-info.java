/** {@code mosrun} and related tools, which run a program on another node as if it were local. */
package dev.mosey.tools.run;
