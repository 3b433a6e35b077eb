import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.Provider;
import java.security.Security;
import java.security.Signature;
import java.util.LinkedHashMap;
import java.util.Map;

/** Logs in to each slot that the arguments name, and then signs the file "data" in each. */
public class Slots {
	public static void main(String[] names) throws Exception {
		Map<String, Signature> signatures = new LinkedHashMap<>();
		for (String name : names) {
			Provider provider = Security.getProvider("SunPKCS11").configure(name + ".cfg");
			KeyStore store = KeyStore.getInstance("PKCS11", provider);
			store.load(null, ("pin-" + name).toCharArray());

			Signature signature = Signature.getInstance("SHA256withRSA", provider);
			signature.initSign((PrivateKey) store.getKey(name, null));
			signatures.put(name, signature);
		}

		for (String name : names) {
			signatures.get(name).update(Files.readAllBytes(Path.of("data")));
			Files.write(Path.of(name + ".sig"), signatures.get(name).sign());
		}
	}
}
