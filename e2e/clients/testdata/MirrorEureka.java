import com.netflix.appinfo.ApplicationInfoManager;
import com.netflix.discovery.DiscoveryClient;
import com.netflix.discovery.shared.transport.jersey3.Jersey3TransportClientFactories;
import java.util.Scanner;
import org.springframework.cloud.commons.util.InetUtils;
import org.springframework.cloud.commons.util.InetUtilsProperties;
import org.springframework.cloud.netflix.eureka.EurekaClientConfigBean;
import org.springframework.cloud.netflix.eureka.EurekaInstanceConfigBean;
import org.springframework.cloud.netflix.eureka.InstanceInfoFactory;

/** Starts a new client with Spring Cloud's defaults for each line of input, "write" or "read", and prints what it knows. */
public class MirrorEureka {
    public static void main(String[] args) {
        var instance = new EurekaInstanceConfigBean(new InetUtils(new InetUtilsProperties()));
        instance.setAppname("shop");
        instance.setNonSecurePort(8080);
        instance.setLeaseExpirationDurationInSeconds(3600);
        instance.setInstanceEnabledOnit(true);
        var manager = new ApplicationInfoManager(instance, new InstanceInfoFactory().create(instance));
        for (var input = new Scanner(System.in); input.hasNextLine(); ) {
            boolean writes = input.nextLine().equals("write");
            var config = new EurekaClientConfigBean();
            config.getServiceUrl().put("defaultZone", args[0]);
            config.setRegisterWithEureka(writes);
            config.setShouldEnforceRegistrationAtInit(writes);
            config.setShouldUnregisterOnShutdown(false);
            var client = new DiscoveryClient(manager, config, Jersey3TransportClientFactories.getInstance());
            var shop = client.getApplication("shop");
            client.shutdown();
            System.out.println("knows: " + (shop == null ? "nothing" : "shop at " + shop.getInstances().get(0).getPort()));
        }
        System.exit(0);
    }
}
