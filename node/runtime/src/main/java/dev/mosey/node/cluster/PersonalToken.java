package dev.mosey.node.cluster;

import dev.mosey.protocol.json.Json;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.util.Base64;
import java.util.Optional;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/**
 * A time-limited token that identifies a user. It is signed with the cluster key, so any node can
 * verify it without storing it. The format is {@code mosey-user.CONTENT.SIGNATURE}, with both parts
 * in Base64.
 *
 * @param user the user name
 * @param administrator true if the user was an administrator when the token was issued
 * @param until the expiry time, in epoch seconds
 * @param certificate the SHA-256 digest of the cluster's certificate, with which tools authenticate
 *     nodes
 */
public record PersonalToken(String user, boolean administrator, long until, String certificate) {
  private static final String PREFIX = "mosey-user.";
  private static final String PURPOSE = "mosey personal token 1";
  private static final String MAC_ALGORITHM = "HmacSHA256";
  private static final int LENGTH_MAX = 2_000;

  /** Returns the encoded token, signed with a key from {@link #signingKey}. */
  public String sign(byte[] signingKey) {
    String content = Base64.getUrlEncoder().withoutPadding().encodeToString(Json.bytes(this));
    return PREFIX + content + "." + signature(content, signingKey);
  }

  /**
   * Verifies and decodes a token. Returns empty if the signature is invalid or the token has
   * expired.
   *
   * @param nowSeconds the current time, in epoch seconds
   */
  public static Optional<PersonalToken> verify(String text, byte[] signingKey, long nowSeconds) {
    int separator = text.lastIndexOf('.');
    if (!text.startsWith(PREFIX) || separator < PREFIX.length() || text.length() > LENGTH_MAX) {
      return Optional.empty();
    }
    String content = text.substring(PREFIX.length(), separator);
    byte[] actualSignature = text.substring(separator + 1).getBytes(StandardCharsets.UTF_8);
    byte[] expectedSignature = signature(content, signingKey).getBytes(StandardCharsets.UTF_8);
    if (!MessageDigest.isEqual(actualSignature, expectedSignature)) {
      return Optional.empty();
    }
    return Optional.of(Json.parse(Base64.getUrlDecoder().decode(content), PersonalToken.class))
        .filter(token -> nowSeconds < token.until());
  }

  /** Derives the token signing key from a secret that also has other uses. */
  public static byte[] signingKey(byte[] secret) {
    return mac(secret, PURPOSE);
  }

  private static String signature(String content, byte[] signingKey) {
    return Base64.getUrlEncoder().withoutPadding().encodeToString(mac(signingKey, content));
  }

  private static byte[] mac(byte[] key, String text) {
    try {
      Mac mac = Mac.getInstance(MAC_ALGORITHM);
      mac.init(new SecretKeySpec(key, MAC_ALGORITHM));
      return mac.doFinal(text.getBytes(StandardCharsets.UTF_8));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("this JDK has no " + MAC_ALGORITHM, e);
    }
  }
}
