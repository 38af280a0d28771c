package dev.mosey.node.boot;

import com.amazon.corretto.crypto.provider.AmazonCorrettoCryptoProvider;
import java.security.Security;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Installs a native provider for hashes and ciphers. The daemon uses only the C1 compiler, with
 * which the JDK's provider takes half a second to hash 64 MiB and over a second to encrypt it,
 * thirty times as long as native code. Platforms without the native library use the JDK's provider.
 */
final class NativeCrypto {
  private static final Logger LOG = LoggerFactory.getLogger(NativeCrypto.class);

  private NativeCrypto() {}

  /** Installs the provider with the highest priority. Returns false if it cannot be loaded. */
  static boolean install() {
    try {
      Throwable error = AmazonCorrettoCryptoProvider.INSTANCE.getLoadingError();
      if (error != null) {
        return logFallback(error);
      }
      return Security.insertProviderAt(AmazonCorrettoCryptoProvider.INSTANCE, 1) > 0;
    } catch (LinkageError | RuntimeException error) {
      return logFallback(error);
    }
  }

  private static boolean logFallback(Throwable error) {
    Throwable cause = error.getCause() == null ? error : error.getCause();
    LOG.info("event=crypto-of-the-jdk reason=\"{}\"", cause.getMessage());
    return false;
  }
}
